import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { createLayer } from '../../lab/machines/layer.ts'
import { EXTERNAL_HOST, MachineSet } from '../../lab/machines/machine-set.ts'
import { logIn, openBrowser, openPage } from '../../lab/util/browser.ts'
import { ensureCondaFile } from '../../lab/util/conda.ts'
import { VERSION } from '../../src/base/version.ts'
import { skip } from '../setup/skip.ts'
import { expectSuccess } from '../support/containers.ts'
import { DISABLE_DEBIAN_SERVICES } from '../support/installed-images.ts'
import { packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { SECRET } from '../support/receiver.ts'
import { RemoteReceiver } from '../support/remote-receiver.ts'
import { submitSetting } from '../support/settings-form.ts'
import { until } from '../support/until.ts'

const HOSTS = ['server', 'deb', 'rpm', 'tar'].map((name, i) => ({
  name,
  address: `10.0.0.${5 + i}`,
  netAdmin: true,
}))
const DOWNLOADS = '/usr/share/netq/downloads'
const ROTATION = '/etc/logrotate.d/netq-agent'
const DEBIAN_ROTATE_SCRIPT = '/usr/lib/rsyslog/rsyslog-rotate'
/** A fake of Red Hat's base packages. It makes the real rpm the package manager of a Debian machine. */
const FAKE_BASE_SPEC = `Name: glibc\nVersion: 2.28\nRelease: 1\nSummary: fake\nLicense: none
Provides: libstdc++ systemd iproute /usr/sbin/useradd /bin/sh\n%description\n%files\n`
/** A fake of dnf. It logs its arguments, and its mirror is down until /mirror exists. */
const FAKE_DNF = `#!/bin/sh
echo "$*" >>/dnf.log
[ -e /mirror ] || { echo 'Failed to download metadata'; exit 1; }
for package; do [ "$package" != --downloadonly ] || exit 0; done
exec rpm --upgrade "$package"
`
/** The paths with the type `bin_t`, from corecommands.fc of RHEL 9's SELinux policy. */
const BIN_TYPE_PATTERN = /^\/usr\/(.*\/)?s?bin\//
/** A hardened node, whose shell has a proxy that does not reach the server. */
const HARDENED_SHELL = 'umask 027; export https_proxy=http://127.0.0.1:3128 TMPDIR=/noexec'

const blocker = findMachineBlocker()
const receiver = new RemoteReceiver()
const consoleReceiver = new RemoteReceiver()
let folder = ''
let set: MachineSet
let line = ''

const type = (name, command) => set.getMachine(name).type('cumulus', command)
const run = (name, command) => expectSuccess(type(name, command))
const findLine = (output) => /^\(k=.*\)/m.exec(output)[0]

/** A script, because sudo and the journal would show a token in the arguments of the test's own shell. */
function paste(name, text = line, shell = 'bash') {
  writeFileSync(join(set.getMachine(name).root, 'pasted'), text, { mode: 0o644 })
  return type(name, `${shell} /pasted`)
}

/** Runs `npm run install:server` with packages that are already built, since the machine has no network. */
async function installServer() {
  const clone = join(set.getMachine('server').root, 'opt/clone')
  const packages = [
    packageFile('netq-agent'),
    packageFile('netq-ts'),
    packageFile('netq-downloads', undefined, 'all'),
  ]
  for (const file of ['package.json', 'scripts/install-server.mjs', 'scripts/setup-error.mjs', ...packages]) {
    const target = join(clone, relative('.', file))
    mkdirSync(dirname(target), { recursive: true })
    copyFileSync(file, target)
  }
  copyFileSync(process.execPath, join(clone, 'node'))
  const script = "require('./scripts/install-server.mjs').installServer(process.cwd(), async () => 0)"
  expect(await run('server', `cd /opt/clone && ./node -e "${script}"`)).toContain('sudo netq setup')
}

async function expectRefusal(text, reason) {
  const { out, err, status } = await paste('deb', text)
  expect([status === 0, out + err]).toEqual([false, expect.stringMatching(reason)])
  expect(await run('deb', 'ls -d /usr/lib/netq /etc/netq /var/lib/netq /tmp/tmp.* 2>/dev/null; true')).toBe(
    '',
  )
}

if (blocker !== undefined) it('from an empty server to a page', () => skip(blocker))
else defineTests()

function defineTests() {
  beforeAll(async () => {
    execFileSync(process.execPath, ['scripts/deb.ts', '--downloads'])
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    const base = ensureBaseImage({ system: 'debian-12-setup' })
    const { image } = createLayer(base, join(folder, 'node-image'), DISABLE_DEBIAN_SERVICES)
    const hosts = HOSTS.map((host) => (host.name === 'server' ? host : { ...host, base: image }))
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, base, hosts)
    set.create()
    await Promise.all(set.machines.map((machine) => machine.boot()))
    await installServer()
    for (const one of [receiver, consoleReceiver]) await one.start(set.outside, EXTERNAL_HOST.address)
    await until('the server runs', async () =>
      (await type('server', 'netq show agents')).out.includes('Fresh'),
    )
  }, 1_200_000)

  afterAll(async () => {
    for (const one of [receiver, consoleReceiver]) await one.stop()
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('the empty console leads to a fresh node, here from the tarball, and to a channel', async () => {
    await run('server', `echo 'cumulus:${SECRET}' | sudo chpasswd`)
    const browser = await openBrowser(join(folder, 'browser'), set.outside)
    onTestFinished(() => browser.close())
    const { page } = await openPage(browser, 'https://10.0.0.5:9443')
    await logIn(page, 'cumulus', SECRET)
    expect((await type('server', 'sudo netq setup node')).err).toContain('WARNING: enrollment is open')
    await page.getByRole('link', { name: 'Set up netq' }).click()
    for (const scope of [page, page.locator('form')])
      await scope.getByRole('button', { name: 'Create the install line' }).click()
    await run('tar', 'sudo rm /usr/bin/apt-get')
    await run('tar', 'sudo mkdir /noexec && sudo mount -t tmpfs -o noexec tmpfs /noexec')
    // As root, because sudo would drop the variables.
    const script = `${HARDENED_SHELL}; ${await page.locator('.steps code').textContent()}`
    const output = await expectSuccess(paste('tar', script, 'sudo bash'))
    expect(output).toMatch(/Installing \S+\.tar\.gz\..*tar: Fresh\s*$/s)
    await page.getByText('2 nodes reporting.').waitFor()
    expect(await run('server', 'netq show flow-learning')).toContain('is on')
    // The dialog at the terminal must turn it on by itself.
    await run('server', 'sudo netq set flow-learning off')
    expect(await type('server', 'sudo netq setup node')).toMatchObject({ status: 0, err: '' })
    await submitSetting(page, 'Channels', 'Add channel', {
      name: 'console',
      type: 'webhook',
      url: consoleReceiver.url,
      secret: SECRET,
    })
    await page.getByText('Added channel console.').waitFor()
  })

  it('netq setup asks its questions on a terminal, and prints the line unbroken', async () => {
    const dialog = [
      ['Send pages', 'webhook'],
      ['URL:', receiver.url],
      ['not shown', 'short'],
      ['must have', SECRET],
      ['each other', 'n'],
      ['in use', ''],
      ['one first', ''],
      ['detect it', ''],
    ]
    // A secret that is typed before its prompt would be echoed.
    const typist = dialog.map(
      ([prompt, answer]) =>
        `until grep -qs '${prompt}' screen; do sleep 0.1; done; sleep 0.5; echo '${answer}'`,
    )
    const wait = "until grep -q 'Then run\\|stopped\\|it again' screen; do sleep 0.1; done"
    const script = `cd; (${[...typist, wait].join('; ')}) | script -qfec 'stty cols 80; sudo netq setup' screen`
    const output = await expectSuccess(paste('server', script))
    expect(findLine(output)).toMatch(/ 10\.0\.0\.5 \$k\)$/)
    expect(output).not.toContain(SECRET)
    await receiver.waitForEvent('the test arrives', /TEST/)
    expect(await run('server', 'netq show enrollment; netq show flow-learning')).toMatch(/\(token\).*is on/s)
  })

  it('the new network has one line for its missing time daemon, and no incomplete past', async () => {
    await until('netq status names the remedy', async () => {
      const { out, status } = await type('server', 'netq status')
      expect(out).toMatch(/^No faults found.*\n +Not set up: .* server, tar\. .*chrony\n\n/)
      expect([status, out]).toEqual([2, expect.stringMatching(/^Security: \d weak settings/m)])
      expect(out).toMatch(/^Not watched: paths by ping \(netq set probes on\)$/m)
      return true
    })
    expect(await run('server', 'netq show outages')).toContain('The record begins at')
  })

  it('and runs again with flags alone', async () => {
    line = findLine(
      await run('server', `sudo netq setup webhook ${receiver.url} secret '${SECRET}' probes yes`),
    )
    const files = readdirSync(join(set.getMachine('server').root, DOWNLOADS))
    expect(files.filter((name) => /^netq-agent_.*_(amd|arm)64\.(deb|rpm|tar\.gz)$/.test(name))).toHaveLength(
      6,
    )
  })

  it('no daemon can write the served files', async () => {
    for (const unit of ['cts-auth', 'netq-gui', 'netqd', 'netq-agent']) {
      const enter = `sudo nsenter --mount --target $(systemctl show -P MainPID ${unit})`
      const { out, err } = await type('server', `${enter} touch ${DOWNLOADS}/install.sh`)
      expect(out + err).toContain('Read-only file system')
    }
  })

  it('a wrong key, an expired token and a changed file each change nothing, and say why', async () => {
    await expectRefusal(
      line.replace(/sha256\/\/.{8}/, 'sha256//AAAAAAAA'),
      /does not match pinned public key/,
    )
    const expired = findLine(await run('server', 'sudo netq setup node expires 1s'))
    await until('it has expired', async () =>
      (await run('server', 'netq show enrollment')).includes('expired'),
    )
    await expectRefusal(expired, /token has expired.*Nothing was changed/)
    for (const files of ['install.sh', '*.deb']) {
      await run('server', `sudo truncate --size=+1 ${DOWNLOADS}/${files}`)
      await expectRefusal(line, /not match/i)
      await run('server', `sudo truncate --size=-1 ${DOWNLOADS}/${files}`)
    }
  })

  it('installs the Debian package and the RPM, and is safe to run twice', async () => {
    writeFileSync(join(set.getMachine('rpm').root, 'fake.spec'), FAKE_BASE_SPEC)
    writeFileSync(join(set.getMachine('rpm').root, 'usr/bin/dnf'), FAKE_DNF, { mode: 0o755 })
    await run('rpm', 'rpmbuild -bb /fake.spec && sudo rpm -i ~/rpmbuild/RPMS/*/*.rpm')
    for (const name of ['deb', 'rpm']) {
      expect(await expectSuccess(paste(name))).toMatch(
        new RegExp(`Installing \\S+\\.${name}\\..*Skipped .* fping.*${name}: Fresh\\s*$`, 's'),
      )
      const pid = await run(name, 'systemctl show -P MainPID netq-agent')
      expect(await expectSuccess(paste(name))).toMatch(/is installed\..*: Fresh/s)
      expect(await run(name, 'systemctl show -P MainPID netq-agent')).toBe(pid)
      expect(await run(name, 'sudo journalctl --quiet --no-pager')).not.toContain('enrol_')
      const grant = 'sudo adduser cumulus netq-reader'
      expect((await type(name, 'netq show agents')).err).toContain(grant)
      await run(name, grant)
      expect(await run(name, `netq ${name} show agents`)).toContain('Fresh')
    }
  })

  it.each(['rpm', 'tar'])(
    '%s: every program has a path that SELinux lets a service start from',
    async (name) => {
      const programs = await run(name, 'find /usr/lib/netq /usr/bin/netq -type f -perm /111')
      const started = await run(name, "systemctl cat netq-agent netqd | sed -n 's/^Exec[A-Za-z]*=//p'")
      expect(programs).toContain('/bin/node\n')
      for (const path of (programs + started).trim().split('\n'))
        expect(path.split(' ')[0]).toMatch(BIN_TYPE_PATTERN)
      expect(await run(name, 'readlink -e /usr/lib/netq/node')).toBe('/usr/lib/netq/bin/node\n')
    },
  )

  it('refuses to run on a server, and starts a stopped agent with the configuration it has', async () => {
    expect((await paste('server')).err).toContain('this is a telemetry server')
    await run('deb', 'sudo netq config add server 10.0.0.5 port 6379; sudo systemctl stop netq-agent')
    const before = await run('deb', 'sudo stat -c %y /etc/netq/netq.yml')
    expect(await expectSuccess(paste('deb'))).toContain('deb: Fresh')
    expect(await run('deb', 'sudo stat -c %y /etc/netq/netq.yml')).toBe(before)
  })

  it('pages for a pulled cable, which netq status then shows', async () => {
    const pid = set.getMachine('rpm').root.split('/')[2]
    const [enter, ...args] = set.enterNetwork('deb')
    execFileSync(enter, [...args, ...`ip link add swp1 type veth peer name swp1 netns ${pid}`.split(' ')])
    const setLink = (name, state) =>
      execFileSync(enter, [...set.enterNetwork(name).slice(1), 'ip', 'link', 'set', 'swp1', state])
    for (const name of ['deb', 'rpm']) setLink(name, 'up')
    await until(
      'the cable is known',
      async () => /deb +swp1 +rpm/.test(await run('server', 'netq show lldp')),
      90_000,
    )
    setLink('rpm', 'down')
    for (const one of [receiver, consoleReceiver]) await one.waitForEvent('the page arrives', /ALERT.*swp1/)
    expect(await type('server', 'netq status')).toMatchObject({
      status: 1,
      out: expect.stringContaining('swp1'),
    })
  })

  it('upgrades each kind of node without a token', async () => {
    const older = `sudo sed -i s/${VERSION}/0.3.9/g /usr/lib/netq/package.json /usr/lib/netq/netq*.*js; sudo rm -f /var/cache/netq/*`
    // The present files under an older version stand in for a release, since no earlier one has an RPM.
    const spec =
      'Name: netq-agent\nEpoch: 1\nVersion: 0.3.9\nRelease: 1\nSummary: fake\nLicense: none\n%description\n%preun\n[ $1 = 1 ]\n%files\n'
    writeFileSync(join(set.getMachine('rpm').root, 'fake.spec'), spec)
    await run(
      'rpm',
      'rpmbuild -bb /fake.spec && sudo rpm -U --justdb --oldpackage ~/rpmbuild/RPMS/*/netq*.rpm',
    )
    await run(
      'deb',
      `sudo sed -i '/^Package: netq-agent/,/^Version/s/${VERSION}/0.3.9/' /var/lib/dpkg/status`,
    )
    // The runtime and the log rotation of release 0.4.0.
    await run('tar', 'sudo cp --remove-destination /usr/lib/netq/bin/node /usr/lib/netq/node')
    await run('tar', `sudo sed -i 's#systemctl.*#${DEBIAN_ROTATE_SCRIPT}#' ${ROTATION}`)
    await run('rpm', 'sudo touch /mirror')
    for (const name of ['deb', 'rpm', 'tar']) {
      const pid = await run(name, `${older}; systemctl show -P MainPID netq-agent`)
      expect(await expectSuccess(paste(name, line.replace(/enrol_\S+/, '')))).toMatch(
        /^Installing .*: Fresh/ms,
      )
      expect(await run(name, 'netq --version')).toContain(VERSION)
      expect(await run(name, 'systemctl show -P MainPID netq-agent')).not.toBe(pid)
      expect(await run(name, 'readlink -e /usr/lib/netq/node')).toBe('/usr/lib/netq/bin/node\n')
    }
  })

  it('installed the RPM with rpm while the mirror was down, and upgraded it with dnf', async () => {
    const calls = (await run('rpm', 'cat /dnf.log')).trim().split('\n')
    expect(calls.map((call) => call.includes('--downloadonly'))).toEqual([true, true, false])
  })

  it.each(['rpm', 'tar'])("%s: rotates the logs without Debian's script", async (name) => {
    const hasLog = async () => (await type(name, 'test -s /var/log/netq-agent.log')).status === 0
    await until('the agent has logged', hasLog)
    await run(name, `sudo rm ${DEBIAN_ROTATE_SCRIPT} && sudo logrotate --force ${ROTATION}`)
    await until('rsyslog writes to a new file', async () => {
      await run(name, 'logger --tag netq-agent rotated')
      return hasLog()
    })
  })

  it('four nodes without fping, which came one after the other, have sent one warning', async () => {
    await receiver.waitForEvent('the warning arrives', /fping/)
    const sent = receiver.events.filter(({ message }) => message.includes('fping'))
    expect(sent.map(({ severity }) => severity)).toEqual(['WARNING'])
  })

  it('a node without a token waits for approval after setup', async () => {
    const reset = 'systemctl stop netq-agent && rm -r /var/lib/netq/agent/* && hostname late'
    await run('deb', `sudo sh -c '${reset} && echo late >/etc/hostname'`)
    await run('deb', 'sudo netq config add server 10.0.0.5 && sudo netq config restart agent')
    await until('it asks', async () => /^late +enrollment/m.test(await run('server', 'netq show enrollment')))
    expect(await run('server', 'netq show agents')).not.toMatch(/^late /m)
    await run('server', 'sudo netq accept agent late yes')
    await until('it reports', async () => /^late +Fresh/m.test(await run('server', 'netq show agents')))
  })

  it("the RPM's runtime and native module run against glibc 2.28", () => {
    const packages = ['sysroot_linux-64=2.28', 'libstdcxx']
    const loader = ensureCondaFile(
      'glibc-2.28',
      packages,
      'x86_64-conda-linux-gnu/sysroot/lib64/ld-linux-x86-64.so.2',
    )
    const libraries = [loader, ensureCondaFile('glibc-2.28', packages, 'lib/libstdc++.so.6')].map(dirname)
    const lib = join(folder, 'rpm/upper/usr/lib/netq')
    const runNode = (...args) =>
      execFileSync(loader, ['--inhibit-cache', '--library-path', libraries.join(':'), './node', ...args], {
        cwd: lib,
        encoding: 'utf8',
      })
    expect(
      runNode('-p', "require('koffi').load('libc.so.6').func('const char *gnu_get_libc_version()')()"),
    ).toBe('2.28\n')
    expect(runNode('netq.cjs', '--version')).toBe(`netq ${VERSION}\n`)
  })

  it('removes the RPM and the tarball, and keeps their identity', async () => {
    await run('rpm', 'sudo rpm --erase netq-agent')
    await run('tar', 'sudo /usr/lib/netq/manage-agent remove')
    for (const name of ['rpm', 'tar']) {
      const leftovers =
        'ls -d /usr/lib/netq /usr/bin/netq /etc/sudoers.d/netq* /etc/systemd/system/*/netq* 2>/dev/null'
      expect(await run(name, `${leftovers}; pgrep -x node; sudo test -s /var/lib/netq/agent/secret`)).toBe('')
    }
  })
}
