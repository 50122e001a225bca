/** The JSON of `netq show outages`, which the console reads too. Times are in seconds. */

import type { ExamplePath } from '../alerts/condition.ts'

export interface OutageJson {
  readonly id: string
  readonly state: 'ongoing' | 'ended' | 'accepted'
  readonly start: number
  readonly startUncertaintySeconds: number | null
  readonly end: number | null
  readonly endUncertaintySeconds: number | null
  readonly durationSeconds: number
  readonly source: 'model' | 'probes'
  readonly hostname: string
  readonly summary: string
  readonly affected: readonly string[]
  readonly affectedCount: number
  readonly paths: readonly {
    readonly from: readonly string[]
    readonly fromCount: number
    readonly to: readonly string[]
    readonly toCount: number
  }[]
  readonly flows: readonly string[]
  readonly examplePath: ExamplePath | null
  readonly cause: { readonly hostname: string; readonly text: string; readonly time: number } | null
  readonly alertId: string | null
}

export interface GapJson {
  readonly start: number
  readonly end: number | null
  readonly code: string
  readonly reason: string
  readonly hostnames: readonly string[] | null
  readonly hostnameCount: number | null
}
