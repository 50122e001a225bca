/** Version of the agent, the servers and the CLI, which are released together. */
export const VERSION = '0.5.0'
