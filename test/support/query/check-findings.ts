import type { ExpectedCable } from '../../../src/settings/blueprint/schema.ts'
import type { FakeNetwork } from './fake-network.ts'
import { NOW, show } from './fake-reader.ts'

/** Runs a check and lists its findings as `hostname: reason`. Unknown ones start with `?`. */
export async function listFindings(network: FakeNetwork, name: string, blueprint?: readonly ExpectedCable[]) {
  const request = { question: `check-${name}`, args: { json: true } } as const
  const sources = { blueprint: async () => blueprint }
  const { body } = await show(request, network.reader(), NOW, undefined, [], undefined, sources)
  const { failedNodes, unknownNodes, notedNodes = [] } = JSON.parse(body)
  const format = ({ hostname, reason }: Record<string, string>) => `${hostname}: ${reason}`
  return [
    ...failedNodes.map(format),
    ...unknownNodes.map((finding: never) => `? ${format(finding)}`),
    ...notedNodes.map((finding: never) => `note ${format(finding)}`),
  ]
}
