// `netq mcp` loads this bundle into its own process.
export { serveMcp } from '../mcp/server.ts'
