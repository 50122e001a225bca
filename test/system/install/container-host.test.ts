import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { skip } from '../../setup/skip.ts'
import { readRepoFile } from '../../support/markdown.ts'
import { PrivateSystem } from '../../support/private-system.ts'

const INSTALL_HOST = join(import.meta.dirname, '../../../packaging/container/install-host')
const VOLUME = '/var/lib/netq-server'

test("after install-host, the manual's rsync commands copy the backups out of the volume and back", async () => {
  if (process.getuid?.() !== 0) skip('needs root, for a private /etc and /var')
  const system = new PrivateSystem()
  onTestFinished(() => system.stop())
  await system.start()
  // Both ends are this system, and docker and systemctl are fakes that succeed.
  const commands = readRepoFile('docs/operations/backup-restore.md')
    .match(/(?<=^ *)rsync -.*/gm)!
    .map((command) => command.replace(/(root@\w+)?:\//g, '/'))
  expect(commands).toHaveLength(2)
  const files = await system.run(`
    mkdir /run/fakes && ln -s /bin/true /run/fakes/docker && ln -s /bin/true /run/fakes/systemctl
    mount -t tmpfs tmpfs /srv
    PATH=/run/fakes:$PATH ${INSTALL_HOST} 10.0.0.5 >&2
    mkdir -p ${VOLUME}/{var/log/backup,var/backup/history,srv/netq}
    touch ${VOLUME}/var/{log/backup/latest,backup/history/base}
    mount -t tmpfs tmpfs /mnt && mkdir /mnt/netq
    ${commands.join('\n')}
    cd ${VOLUME}/srv/netq && find . -type f | sort`)
  expect(files).toBe('./var/backup/history/base\n./var/log/backup/latest\n')
})
