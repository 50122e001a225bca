/** A server's `em0` or `mgmtbr` may carry data, so each name is matched as a whole. */
const MANAGEMENT_PORT =
  /^(?:(?:management(?:ethernet)?|mgmt|mgt|meth|m-[a-z]*ethernet|oobm?|re\d:mgmt-) ?(?:\d[\d/:.]*)?|(?:management|mgmt(?:eth)?)[^a-z].*|ma\d[\d/]*|eth0|me0|fxp0|vme|fa0)$/i

/** True for the names that the makes give to their out-of-band management port. */
export const isManagementPort = (port: string): boolean => MANAGEMENT_PORT.test(port)
