import type { OpticsQuantity, Sample } from '../protocol/stats/samples.ts'
import type { Steps } from './rate-series.ts'
import type { InterfaceFilter, InterfaceKey, SampleArchive } from './sample-archive.ts'

/** The kinds of sample whose values are recorded as they are, unlike counters. */
export const GAUGE_KINDS = ['resources', 'optics'] as const
export type GaugeKind = (typeof GAUGE_KINDS)[number]

export type HostGaugeSample = {
  [Kind in GaugeKind]: Sample<Kind> & { readonly kind: Kind; readonly hostname: string }
}[GaugeKind]

interface GaugeSummary {
  readonly average: number
  readonly minimum: number
  readonly maximum: number
}

export interface GaugeSeries {
  readonly hostname: string
  /** One item per step, undefined if the step has no sample. */
  readonly steps: readonly (GaugeSummary | undefined)[]
}

export const RESOURCE_NAMES = ['cpu', 'memory', 'disk'] as const
export type ResourceName = (typeof RESOURCE_NAMES)[number]

/** In percent. */
export interface ResourceSeries extends GaugeSeries {
  readonly resource: ResourceName
  readonly disk?: { readonly name: string; readonly mountPoint: string }
}

export interface OpticsSeries extends GaugeSeries, InterfaceKey {
  readonly quantity: OpticsQuantity
  /** Undefined for a measurement of the whole module. */
  readonly channel: number | undefined
}

/** A server's database of resource and optics samples. Times are in epoch milliseconds. */
export interface GaugeStore extends SampleArchive {
  /** Returns the error if some samples are rejected for good. Writes the rest. */
  writeSamples(samples: readonly HostGaugeSample[]): Promise<string | undefined>
  /** Returns the time of the newest recorded sample, or undefined before the first. */
  readProgress(): Promise<number | undefined>
  /** Saves that time and, in the same write, records a gap from `gapStart` up to it. */
  saveProgress(newest: number, gapStart?: number): Promise<void>
  /** The series queries read all resources or quantities by default. They throw ApiError if too large. */
  readResourceSeries(
    steps: Steps,
    hostnames: readonly string[],
    resource?: ResourceName,
  ): Promise<ResourceSeries[]>
  readOpticsSeries(steps: Steps, filter: InterfaceFilter, quantity?: OpticsQuantity): Promise<OpticsSeries[]>
  /** Returns each host's last sample before a time, if it is recent. Services are not recorded. */
  readResourcesAt(at: number, hostnames: readonly string[]): Promise<Map<string, Sample<'resources'>>>
}
