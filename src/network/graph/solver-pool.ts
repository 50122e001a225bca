import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { FlowEndpoint } from './endpoints.ts'
import { FlowSolver } from './flow-solver.ts'
import type { SourceList } from './source-list.ts'
import type { SortingContext } from './source-sorter.ts'

/** A solver that nothing has asked for in this many updates is dropped. */
const MAX_IDLE_SOLVER_UPDATES = 100

interface KeptSolver {
  readonly solver: FlowSolver
  readonly lastUpdate: number
}

const formatSource = ({ hostname, vrf, ip, ingress = '' }: FlowEndpoint): string =>
  `${hostname} ${vrf} ${ip} ${ingress}`

/** Keeps one solver for each list of sources that is in use. */
export class SolverPool {
  private readonly context: SortingContext
  /** By the text of their sources. */
  private readonly solvers = new Map<string, KeptSolver>()
  private readonly byList = new IdentityCache<SourceList, FlowSolver>()
  private updateCount = 0
  /** The last update in which the endpoints changed. */
  private endpointsUpdate = 0

  constructor(context: SortingContext) {
    this.context = context
  }

  /** @param sources all of this IP version. An equal list gets the same solver. */
  get(sources: readonly FlowEndpoint[], version: 4 | 6): FlowSolver {
    const text = `${version}\n${sources.map(formatSource).join('\n')}`
    const solver = this.solvers.get(text)?.solver ?? new FlowSolver(this.context, sources, version)
    this.solvers.set(text, { solver, lastUpdate: this.updateCount })
    this.byList.set(solver.list, solver)
    return solver
  }

  find(list: SourceList): FlowSolver {
    return this.byList.find(list)!
  }

  hasSourceWithin(prefix: RoutePrefix): boolean {
    return this.solvers
      .values()
      .map(({ solver }) => solver.list)
      .some(({ version, byAddress }) => version === prefix.version && byAddress.listWithin(prefix).length > 0)
  }

  beginUpdate(): void {
    this.updateCount++
    this.dropUnusedSince(this.updateCount - MAX_IDLE_SOLVER_UPDATES)
  }

  /**
   * Each host that joins makes new lists, whose solvers take 75 MB among 4,800 hosts. So when the endpoints
   * change, only the solvers of the previous ones are kept, for the case that the change is undone.
   */
  dropSuperseded(): void {
    this.dropUnusedSince(this.endpointsUpdate)
    this.endpointsUpdate = this.updateCount
  }

  private dropUnusedSince(update: number): void {
    for (const [text, { lastUpdate }] of this.solvers) if (lastUpdate < update) this.solvers.delete(text)
  }
}
