export type Labels = Readonly<Record<string, string>>

/** A key is also valid as the end of a Prometheus label name. */
export const LABEL_KEY_PATTERN = /^[a-z][a-z0-9_]{0,31}$/
/** A value has no character that means something in a selector or a shell. */
export const LABEL_VALUE_PATTERN = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}_.:/@-]{0,62}$/u

export const LABEL_KEY_RULE = 'up to 32 lowercase letters, digits or underscores, starting with a letter'
export const LABEL_VALUE_RULE =
  'up to 63 letters, digits or any of _ . : / @ -, starting with a letter or digit'

/** Per node and source. */
export const MAX_LABELS = 16
/** The size of a node's own labels as JSON. They share the 4,096 bytes of its heartbeat. */
export const MAX_REPORTED_LABEL_BYTES = 512

export const isValidLabel = (key: string, value: unknown): value is string =>
  LABEL_KEY_PATTERN.test(key) && typeof value === 'string' && LABEL_VALUE_PATTERN.test(value)

/** Formats labels as `role=leaf site=ams`. */
export const formatLabels = (labels: Labels): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ')

/** Parses `key=value`, with the key in any case. Returns undefined if it is invalid. */
export function parseLabel(text: string): [key: string, value: string] | undefined {
  const [, typedKey = '', value] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const key = typedKey.toLowerCase()
  return isValidLabel(key, value) ? [key, value] : undefined
}

/** The label `role` of a bridge that joins the nodes of a lab. */
export const BRIDGE_ROLE = 'bridge'
