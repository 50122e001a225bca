/**
 * `netq demo` as far as the CLI knows it. `bin/netq` runs the demo itself, so that it works before anything
 * is built. It is kept out of the grammar, where it would shadow a host named `demo`.
 */
import { INSTALLATION_KIND } from '../../base/platform/install-location.ts'
import type { CliCommand } from './command.ts'

/** The Debian packages have no demo: it would compete with their services for the ports. */
export const hasDemo = INSTALLATION_KIND !== 'debian'

export const demoCommand: CliCommand = {
  usage: 'demo',
  displayUsage: ['demo [--check|--fabric|--fresh|--ha|--recorded]', 'demo --start <server>'],
  summary:
    'Run three telemetry servers and an agent on this machine; --recorded replays a network with an outage; --ha does both; --check tests failover and restore, or with --ha or --recorded checks the answers of that demo',
  handledBy: 'here',
  async run() {
    throw new Error(
      hasDemo
        ? '`demo` must be the first word, and accepts only its own options. Nothing was started. To list the options, run: netq demo --help'
        : 'the Debian packages do not include the demo. Nothing was started. Run it from a checkout (npm run demo) or from the npm package (netq demo).',
    )
  },
}

/** Whether these words, without the CLI's own options, mean the demo rather than a host named `demo`. */
export function isDemoCommand([first, second]: readonly string[]): boolean {
  return first === 'demo' && (second === undefined || second.startsWith('-'))
}
