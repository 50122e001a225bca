/** Returns the word that follows `netq check` for a check's stored name. */
export function toCheckKeyword(name: string): string {
  return name === 'own' ? 'custom' : name
}
