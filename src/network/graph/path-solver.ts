import type { FlowEndpoint } from './endpoints.ts'
import { type FlowOutcome, FlowSolver, type SolverContext } from './flow-solver.ts'
import { SourceSet } from './source-set.ts'
import type { TrackedCache } from './tracked-cache.ts'

/** The input of every outcome: how each node routes, and where each gateway leads. */
export const TOPOLOGY_INPUT = '*topology'
export const toSolverInput = (id: number): string => `#${id}`

/** Solves the paths from a fixed list of sources, and reuses the outcomes that no change has touched. */
export class PathSolver {
  readonly sources: readonly FlowEndpoint[]
  private readonly id: number
  private readonly context: SolverContext
  private readonly outcomes: TrackedCache<FlowOutcome>
  private readonly solver: FlowSolver
  private indexes: ReadonlyMap<string, number> | undefined

  /** @param id the same for equal lists of sources */
  constructor(
    context: SolverContext,
    outcomes: TrackedCache<FlowOutcome>,
    id: number,
    sources: readonly FlowEndpoint[],
    version: 4 | 6,
  ) {
    this.context = context
    this.outcomes = outcomes
    this.id = id
    this.sources = sources
    this.solver = new FlowSolver(context, sources, version)
  }

  /** A tunnel's underlay may itself lead into a tunnel, and a solver is not reentrant. */
  get isBusy(): boolean {
    return this.solver.isBusy
  }

  /**
   * The caller must not change the result.
   * @param only restricts the sources
   */
  solve(destination: string, only?: SourceSet, udpPort?: number): FlowOutcome {
    return this.outcomes.get(`${this.id} ${destination} ${udpPort} ${only?.key}`, () => {
      this.context.recorder.record(TOPOLOGY_INPUT)
      this.context.recorder.record(toSolverInput(this.id))
      this.context.watchRoutes(destination)
      return this.solver.solve(destination, only, udpPort)
    })
  }

  findSource(hostname: string, ip: string): number | undefined {
    this.context.recorder.record(TOPOLOGY_INPUT)
    this.indexes ??= new Map(this.sources.map((source, i) => [`${source.hostname} ${source.ip}`, i]))
    return this.indexes.get(`${hostname} ${ip}`)
  }

  createSet(): SourceSet {
    return new SourceSet(this.sources.length)
  }
}
