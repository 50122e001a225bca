/**
 * Whether a text is a hardware address as the kernel writes it: of Ethernet (6 bytes) or of InfiniBand (20).
 */
export function isMacAddress(text: string): boolean {
  return /^[\da-f]{2}(:[\da-f]{2}){5}((:[\da-f]{2}){14})?$/i.test(text)
}
