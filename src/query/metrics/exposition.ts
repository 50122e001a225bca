import { buffer } from 'node:stream/consumers'
import { constants, createGzip, type Gzip } from 'node:zlib'
import { formatFamilyHeader } from '../../base/text/format/prometheus.ts'
import { LabelTable } from './label-table.ts'
import type { MetricSet } from './metric-set.ts'
import { encodeTexts, SeriesWriter } from './series-writer.ts'

const CHUNK_BYTES = 2 ** 19

interface CollectedSeries<T> {
  readonly labels: LabelTable<T>
  /** By metric and then by item. NaN is an omitted series. */
  readonly values: Float64Array[]
}

/**
 * The series of one scrape. The text format groups them by metric, while the store yields them by host, so
 * they are held as columns of numbers. The text, ten times their size, is never in memory as a whole.
 */
export class Exposition {
  private readonly seriesBySet = new Map<MetricSet<never>, CollectedSeries<never>>()

  /** Skips items that repeat the labels of an earlier one, which agents can cause and Prometheus rejects. */
  add<T>(set: MetricSet<T>, items: Iterable<T>): void {
    const series = (this.seriesBySet.get(set) as CollectedSeries<T> | undefined) ?? createSeries(set)
    this.seriesBySet.set(set, series)
    const { labels, values } = series
    const { metrics } = set
    for (const item of items) {
      if (!labels.add(item)) continue
      const n = labels.size - 1
      for (let i = 0; i < metrics.length; i++) {
        if (n === values[i]!.length) values[i] = growColumn(values[i]!)
        values[i]![n] = toSampleValue(metrics[i]!.getValue(item))
      }
    }
  }

  /** Returns the text as gzip. */
  async compress(): Promise<Uint8Array> {
    const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: CHUNK_BYTES })
    const [bytes] = await Promise.all([buffer(gzip), writeChunks(this.formatChunks(), gzip)])
    return bytes
  }

  private *formatChunks(): Generator<Buffer> {
    const writer = new SeriesWriter(CHUNK_BYTES)
    for (const [{ metrics }, series] of this.seriesBySet) {
      const { texts, ids, width, size } = series.labels
      const labels = { ...encodeTexts(texts), ids, width }
      for (const [i, metric] of metrics.entries()) {
        const values = series.values[i]!.subarray(0, size)
        if (values.every(Number.isNaN)) continue
        writer.writeText(formatFamilyHeader(metric))
        const name = encodeTexts([metric.name])
        for (let n = 0; n < values.length; ) {
          n = writer.writeSeries(name, labels, values, n)
          if (writer.isFull) yield writer.take()
        }
      }
    }
    yield writer.take()
  }
}

/** Unlike `pipeline`, this produces the next chunk while zlib compresses one in the thread pool. */
async function writeChunks(chunks: Iterable<Buffer>, gzip: Gzip): Promise<void> {
  let written: Promise<unknown> | undefined
  try {
    for (const chunk of chunks) {
      await written
      // The reader of the stream reports its errors.
      written = new Promise((resolve) => gzip.write(chunk, resolve))
    }
  } finally {
    gzip.end()
  }
}

function createSeries<T>({ labels, metrics }: MetricSet<T>): CollectedSeries<T> {
  return { labels: new LabelTable(labels), values: metrics.map(() => new Float64Array(1)) }
}

function growColumn(values: Float64Array): Float64Array {
  const grown = new Float64Array(2 * values.length)
  grown.set(values)
  return grown
}

function toSampleValue(value: unknown): number {
  return typeof value === 'boolean' || Number.isFinite(value) ? Number(value) : Number.NaN
}
