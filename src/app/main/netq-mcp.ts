// `netq mcp` loads this bundle into its own process.
export { serveMcp } from '../../cli/mcp/server.ts'
