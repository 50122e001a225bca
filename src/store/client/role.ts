/** What the store says of a server's role: "<role> <since>". */
export interface StoredRole {
  readonly role: string
  /** Since when, ms since the epoch. */
  readonly since: number
}

export function parseStoredRole(text: string): StoredRole {
  const [role = '', since] = text.split(' ')
  return { role, since: Number(since) }
}
