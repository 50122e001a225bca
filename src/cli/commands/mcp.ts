import { createRequire } from 'node:module'
import { BUNDLE_DIR } from '../../base/platform/install-location.ts'
import type { CommandContext } from '../core/command.ts'

/** The server is a separate bundle, because every command reads the whole of this one. */
export function runMcpServer(context: CommandContext): Promise<number> {
  const bundle: { serveMcp: typeof runMcpServer } = createRequire(`${BUNDLE_DIR}/`)('./netq-mcp.js')
  return bundle.serveMcp(context)
}
