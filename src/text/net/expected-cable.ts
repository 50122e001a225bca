/** One cable of the expected topology. Each end is a node and an interface name or MAC address. */
export type ExpectedCable = readonly [node: string, port: string, peer: string, peerPort: string]
