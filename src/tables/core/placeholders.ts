/** Returns null for a missing address and for the IP and MAC addresses that mean "not set". */
export function dropUnsetAddress(text: string | undefined): string | null {
  const isUnset = /^(0\.0\.0\.0|::|00(:00){5}|any|none|n\/a|unknown|\(unspec\))?$/i.test(text ?? '')
  return isUnset ? null : text!
}

/** The patterns of the filler text that vendors put in unset fields of DMI tables and EEPROMs. */
const FILLERS = [
  ...['to be filled .*', 'default string', 'unknown', 'unspecified', 'undefined', 'invalid', 'none', 'empty'],
  ...['n/?a', 'no dimm', 'o\\.?e\\.?m\\.?', 'sku', '<(out of spec|bad index)>', 'sku=notprovided\\b.*'],
  'not (specified|provided|available|applicable|present|settable|defined)',
  '(system|chassis|base ?board) (manufacturer|product name|name|version|serial number|sku( ?number)?)',
  ...['type\\d ?(- .*|productconfigid|sku\\d*)', '(\\w+_)?(manufacturer|sernum|partnum)\\d+'],
  // Counting digits, zeros, erased memory, and ethtool's rendering of unprintable bytes.
  ...['0?1234567890?', '[0x.:_\\s\\ufffd-]*', 'f{4,}', 'ff(:ff){5}'],
]
const FILLER_PATTERN = new RegExp(`^(${FILLERS.join('|')})$`, 'i')

/** Trims a text from a device's firmware. Returns undefined for filler such as `Default string`. */
export function dropFillerText(text: string | undefined): string | undefined {
  const trimmed = text?.trim()
  return trimmed === undefined || FILLER_PATTERN.test(trimmed) ? undefined : trimmed
}
