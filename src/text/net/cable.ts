/** A cable as it should be: an interface of a node, or the MAC address of one, at both ends. */
export type ExpectedCable = readonly [node: string, port: string, peer: string, peerPort: string]
