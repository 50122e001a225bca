/** Accepts Ethernet (6-byte) and InfiniBand (20-byte) addresses in the kernel's notation. */
export function isMacAddress(text: string): boolean {
  return /^[\da-f]{2}(:[\da-f]{2}){5}((:[\da-f]{2}){14})?$/i.test(text)
}
