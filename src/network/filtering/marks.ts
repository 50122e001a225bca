/** A packet's or a connection's mark. In `value`, the bits that are not known are 0. */
export interface Mark {
  readonly value: number
  readonly unknownBits: number
}

export const toMark = (value: number, unknownBits = 0): Mark => ({
  value: (value & ~unknownBits) >>> 0,
  unknownBits: unknownBits >>> 0,
})

export const NO_MARK = toMark(0)
export const UNKNOWN_MARK = toMark(0, -1)

export const isMarked = ({ value, unknownBits }: Mark): boolean => value !== 0 || unknownBits !== 0

export const maskMark = ({ value, unknownBits }: Mark, mask: number): Mark =>
  toMark(value & mask, unknownBits & mask)

export const xorMarks = (a: Mark, b: Mark): Mark => toMark(a.value ^ b.value, a.unknownBits | b.unknownBits)

export const joinMarks = (a: Mark, b: Mark): Mark =>
  toMark(a.value, a.unknownBits | b.unknownBits | (a.value ^ b.value))
