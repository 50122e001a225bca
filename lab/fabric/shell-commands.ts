import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { LabCluster } from '../cluster/cluster.ts'
import type { LabNetwork } from '../cluster/netns.ts'
import { spawnCommand } from '../cluster/run-cli.ts'
import { fabricFaults } from './faults.ts'
import type { FabricNetwork } from './network.ts'

/** In the network's directory. `fault heal` writes it. */
export const HEALED_FILE = 'healed'

/** Runs a command on a node or server, using the command prefix stored in `enter/<name>`. */
const ENTER_SCRIPT = `#!/bin/sh
folder=\${0%/*}
if [ $# = 0 ] || ! read -r enter 2>/dev/null <"$folder/enter/$1"; then
  echo "Usage: $0 <name> [command], where <name> is one of:" $(ls "$folder/enter") >&2
  exit 2
fi
shift
[ $# = 0 ] && set -- bash
exec $enter "$@"
`

/**
 * Creates the `on` and `fault` commands in the network's directory, for interactive use.
 * @returns their paths
 */
export function installShellCommands(
  folder: string,
  checkout: string,
  fabric: FabricNetwork,
  servers?: { readonly cluster: LabCluster; readonly network: LabNetwork },
): { on: string; fault: string } {
  const on = join(folder, 'on')
  const fault = join(folder, 'fault')
  const path = `PATH=${checkout}/bin:${process.env.PATH}`
  mkdirSync(join(folder, 'enter'), { recursive: true })
  const enter = (name: string, argv: readonly string[]) =>
    writeFileSync(join(folder, 'enter', name), `${argv.join(' ')}\n`)
  for (const node of fabric.nodes) enter(node.name, [...node.inside, 'env', path, 'NETQ_ROOT=/'])
  for (const { name, address, paths } of servers?.cluster.servers ?? [])
    enter(name, [...servers!.network.inside(address), 'env', path, `NETQ_ROOT=${paths.root}`])
  writeFileSync(on, ENTER_SCRIPT, { mode: 0o755 })
  const program = `${process.execPath} ${join(checkout, 'dist/fabric.js')}`
  writeFileSync(fault, `#!/bin/sh\nexec ${program} fault "\${0%/*}/on" "$@"\n`, { mode: 0o755 })
  return { on, fault }
}

/** Injects or heals a fault. Arguments: path of `on`, `begin` or `heal`, fault, node, and optional target. */
export async function runFaultCommand([
  on = '',
  action,
  name,
  node,
  at = 'node',
]: readonly string[]): Promise<number> {
  const fault = fabricFaults.find((one) => one.name === name)
  if (!fault || node === undefined || (action !== 'begin' && action !== 'heal')) {
    const lines = fabricFaults.map(
      ({ name, example, summary }) => `  ${`${name} ${example}`.padEnd(31)} ${summary}\n`,
    )
    process.stdout.write(
      `Usage: fault begin|heal <fault> <node> [<port, address or neighbor>]\nFaults, each with an example target:\n${lines.join('')}`,
    )
    return 2
  }
  const { out, err, status } = await spawnCommand([on, node, 'sh', '-c', fault[action](at)], process.env).done
  if (action === 'heal' && status === 0) writeFileSync(join(dirname(on), HEALED_FILE), `${name}\n`)
  process.stdout.write(out)
  process.stderr.write(err)
  return status
}
