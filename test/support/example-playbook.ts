import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { installShellCommands } from '../../lab/fabric/shell-commands.ts'
import { checkout, type MonitoredFabric } from './fabric.ts'

/** Runs Debian's ansible-playbook with the example and the demo's inventory. */
export async function runExamplePlaybook(
  { folder, fabric, server }: MonitoredFabric,
  release: string,
  endOptions: string,
) {
  installShellCommands(folder, checkout, fabric)
  const files = ['demo-inventory.yml', 'upgrade-spines.yml'].map((name) =>
    join(checkout, 'packaging/ansible/examples', name),
  )
  const variables = { demo_dir: folder, release, netq_end_options: endOptions }
  const env = {
    PATH: process.env.PATH,
    HOME: folder,
    LC_ALL: 'C.UTF-8',
    NETQ_ROOT: server.paths.root,
    ANSIBLE_REMOTE_TMP: folder,
  }
  const { status, out, err } = await spawnCommand(
    ['ansible-playbook', '-e', JSON.stringify(variables), '-i', ...files],
    env,
  ).done
  const readReport = (spine: string, extension: string): string | undefined => {
    const path = join(folder, `upgrade-${spine}-${release}.${extension}`)
    return existsSync(path) ? readFileSync(path, 'utf8') : undefined
  }
  return { status, output: out + err, readReport }
}
