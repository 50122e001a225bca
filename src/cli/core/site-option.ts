import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { isSiteQuery, toWireRequest } from '../../settings/sites/site-query.ts'
import type { CliCommand } from './command.ts'

/** Returns the command with its query sent to these sites. Throws if it cannot be. */
export function bindToSites(command: CliCommand, site: string | undefined): CliCommand {
  if (site === undefined) return command
  // The filter `netq resolve` passes the sites on itself.
  if ('run' in command && command.usage.split(' ')[0] === 'resolve')
    return { ...command, run: (args, context) => command.run(args, { ...context, site }) }
  if (!('request' in command) || !isSiteQuery(command.queryName ?? ''))
    throw new Error(
      '`--site` works only with check, resolve and the show commands for the state of the network.',
    )
  return {
    ...command,
    request(args) {
      const { path, body } = command.request(args)
      return { path, body: toWireRequest({ ...(body as QueryRequest), site }) }
    },
  }
}
