/**
 * One cable of the expected topology. Each end is a node and its interface, or the interface's MAC address.
 */
export type ExpectedCable = readonly [node: string, port: string, peer: string, peerPort: string]
