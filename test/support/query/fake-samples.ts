import { mapCounters } from '../../../src/protocol/stats/counter-increases.ts'
import type { InterfaceSample, SampleKind } from '../../../src/protocol/stats/samples.ts'
import type { LatestSample } from '../../../src/store/read/latest-samples.ts'
import type { SampleAccess } from '../../../src/store/read/sample-access.ts'

export type FakeSamples = { readonly [Kind in SampleKind]?: Readonly<Record<string, LatestSample<Kind>>> }

/** An in-memory SampleAccess, by kind and hostname. It has no past. */
export function createFakeSamples(samples: FakeSamples = {}): SampleAccess {
  return {
    readLatest: async (kind, hostnames) => {
      const byHost = (samples[kind] ?? {}) as Readonly<Record<string, LatestSample<typeof kind>>>
      return new Map(Object.entries(byHost).filter(([host]) => hostnames.includes(host)))
    },
    readInterfacesAt: async () => new Map(),
    readStreamStart: async () => undefined,
  }
}

/** Builds an interface sample and the one before it, in which all counters were 0. */
export function buildInterfaceSample(
  time: number,
  ports: Readonly<Record<string, Partial<InterfaceSample>>>,
  seconds = 15,
): LatestSample<'interfaces'> {
  const zero = mapCounters(() => 0)
  const entries = Object.entries(ports)
  return {
    time,
    data: new Map(entries.map(([name, counters]) => [name, { ...zero, ...counters }])),
    previous: { time: time - seconds * 1000, data: new Map(entries.map(([name]) => [name, zero])) },
  }
}

/** Samples of leaf01 that show no problem. */
export function buildHealthySamples(time: number): FakeSamples {
  const disk = {
    name: '/dev/sda1',
    mountPoint: '/',
    totalBytes: 8 * 2 ** 30,
    usedBytes: 2 ** 31,
    percent: 26.3,
  }
  const memory = {
    memoryPercent: 25,
    hugePagesBytes: 2 ** 21,
    memoryTotalBytes: 2 ** 32,
    memoryUsedBytes: 2 ** 30,
  }
  const services = [{ name: 'frr', cpuPercent: 1.5, memoryBytes: 2 ** 26, memoryPercent: 1.6 }]
  const rxPower = { values: [0.8], highAlarm: 2, lowAlarm: 0.05, highWarning: 1.5, lowWarning: 0.1 }
  return {
    interfaces: { leaf01: buildInterfaceSample(time, { swp1: { rx_bytes: 1.875e8, speed_mbps: 1000 } }) },
    resources: { leaf01: { time, data: { cpuPercent: 7.5, ...memory, disks: [disk], services } } },
    driver: { leaf01: { time, data: new Map([['swp1', { names: ['HwIfInOctets'], values: [64] }]]) } },
    optics: { leaf01: { time, data: new Map([['swp1', { rxPower }]]) } },
  }
}
