/** The time that one evaluation may take. */
export class Deadline {
  /** True once some work has been left out. */
  isMissed = false
  private readonly endMs: number

  constructor(durationMs: number) {
    this.endMs = performance.now() + durationMs
  }

  /** The caller must leave its work out if this returns false. */
  readonly hasTime = (): boolean => {
    this.isMissed ||= performance.now() >= this.endMs
    return !this.isMissed
  }
}
