/**
 * Stand-ins for NVIDIA's packages, which are not freely available. Their names, versions, units and netq.yml
 * follow NVIDIA's documentation. Their maintainer scripts and conffiles assume the worst.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const STAND_IN_CONFIG = 'netq-agent:\n  port: 31980\n  server: 192.0.2.1\nnetq-cli:\n  port: 32708\n'

/** Returns the files of a daemon, with maintainer scripts that act like debhelper's. */
function describeDaemon(name: string): Record<string, string> {
  const unit = `[Service]\nExecStart=/usr/sbin/${name}\n[Install]\nWantedBy=multi-user.target\n`
  const script = (body: string) => `#!/bin/sh\nunit=${name}.service\n${body}\nexit 0\n`
  return {
    [`usr/sbin/${name}`]: '#!/bin/bash\nexec -a nvidia-stand-in sleep infinity\n',
    [`lib/systemd/system/${name}.service`]: unit,
    [`lib/systemd/system/${name}@.service`]: unit,
    [`etc/logrotate.d/${name}`]: `/var/log/${name}.log {\n  missingok\n}\n`,
    'DEBIAN/postinst': script('deb-systemd-helper enable $unit; systemctl daemon-reload'),
    'DEBIAN/prerm': script('deb-systemd-invoke stop $unit'),
    'DEBIAN/postrm': script(`case $1 in
      remove) deb-systemd-helper mask $unit ;;
      purge) deb-systemd-helper purge $unit; deb-systemd-helper unmask $unit; rm -rf /etc/netq /var/lib/netq ;;
      esac`),
  }
}

const STAND_INS: Readonly<Record<string, Record<string, string>>> = {
  'netq-agent': {
    ...describeDaemon('netq-agent'),
    'etc/netq/config.d/netq-agent-commands.yml': 'stand-in: true\n',
  },
  'netq-apps': {
    ...describeDaemon('netqd'),
    'usr/bin/netq': '#!/bin/sh\necho stand-in\n',
    'etc/netq/netq.yml': STAND_IN_CONFIG,
  },
}

/** Builds the stand-ins into `folder`, and makes it a flat apt repository. */
export function buildStandInRepository(folder: string, version: string): void {
  const entries = Object.entries(STAND_INS).map(([name, files]) => {
    const control = `Package: ${name}\nVersion: ${version}\nArchitecture: all
Maintainer: The netq maintainers <maintainers@netq.example.org>
Description: stand-in for NVIDIA's ${name}, for tests\n`
    const conffiles = Object.keys(files).flatMap((path) => (path.startsWith('etc/') ? `/${path}\n` : []))
    const all = { ...files, 'DEBIAN/control': control, 'DEBIAN/conffiles': conffiles.join('') }
    for (const [path, text] of Object.entries(all)) {
      const target = join(folder, name, path)
      mkdirSync(dirname(target), { recursive: true })
      writeFileSync(target, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
    }
    const file = `${name}-stand-in.deb`
    execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '--build', name, file], { cwd: folder })
    const content = readFileSync(join(folder, file))
    const sum = createHash('sha256').update(content).digest('hex')
    return `${control}Filename: ./${file}\nSize: ${content.length}\nSHA256: ${sum}\n`
  })
  writeFileSync(join(folder, 'Packages'), entries.join('\n'))
}
