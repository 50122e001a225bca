/** Version of the agent, the servers and the CLI, which are released together. */
export const VERSION = '0.6.0'
