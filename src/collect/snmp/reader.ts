/** The interface between the SNMP transport and the MIB parsers. OIDs are dotted, without a leading dot. */

/**
 * INTEGER, Counter32, Gauge32 and TimeTicks are numbers, and Counter64 is a bigint. OCTET STRING and Opaque
 * are buffers. OBJECT IDENTIFIER and IpAddress are dotted text. A device may send any type for any object.
 */
export type SnmpValue = number | bigint | Buffer | string

/** The instances of one column by their index, which is the part of the OID after the column's. */
export type SnmpColumn = ReadonlyMap<string, SnmpValue>

/**
 * Reads objects from one device. Methods reject with DeviceUnreachableError if a request gets no response,
 * with LoginRefusedError, or with another Error if the response is malformed, endless or too slow.
 */
export interface SnmpReader {
  /** Returns one value per OID, or undefined if the device has no such object. */
  get(oids: readonly string[], signal: AbortSignal): Promise<(SnmpValue | undefined)[]>
  /**
   * Walks columns side by side, and returns one complete map per column; never a part of one.
   * @param options `vlan` selects the BRIDGE-MIB of one VLAN on a Catalyst. `maxRows` lowers the limit
   */
  walk(
    columns: readonly string[],
    signal: AbortSignal,
    options?: { readonly vlan?: number; readonly maxRows?: number },
  ): Promise<SnmpColumn[]>
}
