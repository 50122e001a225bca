/** A running node of a lab, as its container runtime describes it. */
export interface LabNodeRef {
  /** The hostname under which the node is reported. */
  readonly name: string
  /** A process in the node, as this machine numbers it. A restarted node has another. */
  readonly pid: number
  /** Is left out with its addresses, neighbors, routes and VRF. */
  readonly managementInterface?: string | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
  /** `other` if the kernel does not forward the node's traffic. Only the cables to such a node are read. */
  readonly dataPlane: 'linux' | 'other'
}

/** Lists the nodes that run now. If it throws, the previous list stays in use. */
export type LabNodeLister = () => readonly LabNodeRef[] | Promise<readonly LabNodeRef[]>
