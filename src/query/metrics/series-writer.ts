const ZERO = 0x30
const SPACE = 0x20
const LINE_FEED = 0x0a
/** The longest text of a number, such as -0.0000012345678901234567, with a space and a line feed. */
const MAX_VALUE_BYTES = 27
/** `copy` moves four bytes at a time, so it reads and writes up to three too many. */
const PADDING_BYTES = 3

/** Texts as consecutive UTF-8. Text `n` is between `offsets[n]` and `offsets[n + 1]`. */
interface EncodedTexts {
  readonly view: DataView
  readonly offsets: Uint32Array
}

/** The labels of item `n` are the `width` texts whose indexes begin at `ids[n * width]`. */
interface EncodedLabels extends EncodedTexts {
  readonly ids: Int32Array
  readonly width: number
}

/** No text may end in half of a surrogate pair. */
export function encodeTexts(texts: readonly string[]): EncodedTexts {
  const text = texts.join('')
  const bytes = Buffer.from(text + ' '.repeat(PADDING_BYTES))
  const isAscii = bytes.length === text.length + PADDING_BYTES
  const offsets = new Uint32Array(texts.length + 1)
  for (let n = 0; n < texts.length; n++)
    offsets[n + 1] = offsets[n]! + (isAscii ? texts[n]!.length : Buffer.byteLength(texts[n]!))
  return { view: toView(bytes), offsets }
}

const toView = (bytes: Buffer) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** Writes the lines of a scrape as bytes. Concatenating and encoding a million strings is much slower. */
export class SeriesWriter {
  private readonly chunkBytes: number
  private bytes: Buffer = Buffer.alloc(0)
  private view = toView(this.bytes)
  /** Holds the previous chunk. */
  private spare: Buffer = Buffer.alloc(0)
  private length = 0

  constructor(chunkBytes: number) {
    this.chunkBytes = chunkBytes
  }

  get isFull(): boolean {
    return this.length >= this.chunkBytes
  }

  writeText(text: string): void {
    this.reserve(Buffer.byteLength(text))
    this.length += this.bytes.write(text, this.length)
  }

  /**
   * Writes one line per value that is not NaN, from index `start` until the chunk is full.
   * @param name holds one text
   * @returns the index at which to continue
   */
  writeSeries(name: EncodedTexts, labels: EncodedLabels, values: Float64Array, start: number): number {
    const { ids, width } = labels
    let n = start
    for (; n < values.length && !this.isFull; n++) {
      const value = values[n]!
      if (Number.isNaN(value)) continue
      this.copy(name, 0)
      for (let i = n * width; i < (n + 1) * width; i++) this.copy(labels, ids[i]!)
      this.reserve(MAX_VALUE_BYTES)
      this.bytes[this.length++] = SPACE
      this.writeNumber(value)
      this.bytes[this.length++] = LINE_FEED
    }
    return n
  }

  /** Returns the chunk, and begins the next. Two buffers alternate, so the one after that overwrites it. */
  take(): Buffer {
    const { bytes, length } = this
    this.bytes = this.spare
    this.view = toView(this.spare)
    this.spare = bytes
    this.length = 0
    return bytes.subarray(0, length)
  }

  private reserve(count: number): void {
    if (this.length + count + PADDING_BYTES > this.bytes.length) this.grow(count)
  }

  private grow(count: number): void {
    const bytes = Buffer.allocUnsafe(2 * (this.length + count + PADDING_BYTES))
    this.bytes.copy(bytes, 0, 0, this.length)
    this.bytes = bytes
    this.view = toView(bytes)
  }

  private copy({ view: source, offsets }: EncodedTexts, index: number): void {
    const from = offsets[index]!
    const count = offsets[index + 1]! - from
    this.reserve(count)
    const { view, length } = this
    for (let i = 0; i < count; i += 4) view.setInt32(length + i, source.getInt32(from + i, true), true)
    this.length += count
  }

  private writeNumber(value: number): void {
    if (value < 0 || !Number.isSafeInteger(value)) {
      this.length += this.bytes.write(String(value), this.length, 'latin1')
    } else if (value < 1e9) {
      this.writeDigits(value, 1)
    } else {
      // Both halves fit 32-bit arithmetic.
      const low = value % 1e9
      this.writeDigits((value - low) / 1e9, 1)
      this.writeDigits(low, 9)
    }
  }

  private writeDigits(value: number, minDigits: number): void {
    let rest = value | 0
    let digits = minDigits
    if (digits === 1) for (let bound = 10; rest >= bound; bound *= 10) digits++
    for (let i = this.length + digits - 1; i >= this.length; i--) {
      const quotient = (rest / 10) | 0
      this.bytes[i] = ZERO + rest - 10 * quotient
      rest = quotient
    }
    this.length += digits
  }
}
