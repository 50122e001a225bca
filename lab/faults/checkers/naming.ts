import type { StatusView } from './status-log.ts'

/** A server that does not work or, with `peer`, the path between two hosts. Both are addresses. */
export interface Impairment {
  readonly server: string
  readonly peer?: string
}

export const formatImpairment = ({ server, peer }: Impairment): string =>
  peer === undefined ? server : `the path between ${server} and ${peer}`

const mentions = (text: string, address: string): boolean =>
  new RegExp(`(?<![\\d.])${address.replaceAll('.', '\\.')}(?!\\d)`).test(text)

/**
 * True if some server's `config ts check` complains about the server or the path. A path needs both ends in
 * one reason, where the server that was asked stands for itself.
 */
export function isNamedByStatus({ server, peer }: Impairment, views: readonly StatusView[]): boolean {
  const ends = peer === undefined ? [server] : [server, peer]
  return views.some(
    (view) =>
      view.state !== 'in order' &&
      view.reasons.some(
        ({ code, sentence }) =>
          code !== 'takes-writes' &&
          ends.some((end) => mentions(sentence, end)) &&
          ends.every((end) => end === view.server || mentions(sentence, end)),
      ),
  )
}

/** True if this output of `check cluster json` fails the server, and blames the path from the agents. */
export function isNamedByClusterCheck({ server }: Impairment, output: string): boolean {
  const { failedNodes = [] } = JSON.parse(output) as { failedNodes?: readonly object[] }
  return failedNodes
    .map((failure) => JSON.stringify(failure))
    .some((text) => mentions(text, server) && /agent/i.test(text))
}
