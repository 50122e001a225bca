/**
 * Who may send queries to port 9002: accepted nodes and holders of an API token, or only the latter. From the
 * weakest to the strictest.
 */
export const READ_ACCESS_MODES = ['enrolled', 'token'] as const
export type ReadAccessMode = (typeof READ_ACCESS_MODES)[number]

export const READ_ACCESS_DESCRIPTIONS: Readonly<Record<ReadAccessMode, string>> = {
  enrolled: 'queries need an accepted node or an API token',
  token: 'queries need an API token, also on nodes',
}
