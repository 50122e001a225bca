import { parseSensorReadings, sensorsSource } from '../../collect/linux/host/sensors.ts'
import { parseSmonctlReadings, smonctlSource } from '../../collect/linux/host/smonctl.ts'
import { moduleSource } from '../../collect/linux/link/port.ts'
import type { SensorSample } from '../../protocol/stats/samples.ts'
import type { SampleSink, SourceListener } from '../pipeline-interfaces.ts'
import { parseOptics } from './optics.ts'

/**
 * Takes sensor readings and optics from the polls of the sensors and port tables, so that their slow buses
 * are not read twice. A source that fails yields no sample, and the stored one becomes stale.
 */
export function createTableSampler(sink: SampleSink): SourceListener {
  let smondReadings: readonly SensorSample[] = []
  return (source, output) => {
    if (source === smonctlSource) {
      // Cleared first, in case the output cannot be parsed.
      smondReadings = []
      if (output !== undefined) smondReadings = parseSmonctlReadings(output)
    }
    if (output === undefined) return
    if (source === moduleSource) sink.put('optics', parseOptics(output))
    if (source === sensorsSource) sink.put('sensors', [...parseSensorReadings(output), ...smondReadings])
  }
}
