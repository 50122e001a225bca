/** Parses true, yes and on, or false, no and off, in any case. Returns undefined for other text. */
export function parseBooleanWord(text: string): boolean | undefined {
  if (/^(true|yes|on)$/i.test(text)) return true
  return /^(false|no|off)$/i.test(text) ? false : undefined
}
