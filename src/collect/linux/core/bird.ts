/** Precedes the replies of one BIRD, which is named after its control socket: `bird` or `bird6`. */
export const formatBirdHeader = (name: string) => `! bird ${name}\n`

export interface BirdResponse {
  readonly name: string
  readonly text: string
  /** From `show status`. */
  readonly routerId: string | null
}

export function splitBirdResponses(output = ''): BirdResponse[] {
  return output
    .split(/^! bird /m)
    .slice(1)
    .map((text) => ({
      name: text.split('\n', 1)[0]!,
      text,
      routerId: /^Router ID is (\S+)/m.exec(text)?.[1] ?? null,
    }))
}
