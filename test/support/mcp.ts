import { join } from 'node:path'
import { Client, type ClientOptions } from '@modelcontextprotocol/client'
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio'

const LAUNCHER = join(import.meta.dirname, '../../bin/netq')

/** Starts `netq mcp` for the server in `root`, and connects the SDK's client. The caller closes it. */
export async function connectMcp(root: string, argv = [LAUNCHER, 'mcp'], options: ClientOptions = {}) {
  const client = new Client({ name: 'test', version: '1' }, options)
  const [command, ...args] = argv
  const env = { ...process.env, NETQ_ROOT: root }
  await client.connect(new StdioClientTransport({ command, args, env }))
  return client
}

/** Returns the text of a tool's result, and its members if it is JSON. */
export async function callTool(client: Client, name: string, args: Record<string, unknown> = {}) {
  const { content, isError } = await client.callTool({ name, arguments: args })
  const [{ text }] = content
  return { text, isError, ...(text.startsWith('{') && JSON.parse(text)) }
}
