import { expect, it } from 'vitest'
import { parseIpsets } from '../../../../src/collect/linux/filter/ipset.ts'
import { markOmittedExtensions } from '../../../../src/collect/linux/filter/omitted-extensions.ts'
import { matchIpset } from '../../../../src/network/filtering/ipsets.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { leafSpine, trace } from './helpers.ts'

const SOURCE = '10.1.1.101'
const TARGET = '10.1.2.101'

function withUnseen(subject: string) {
  const network = leafSpine()
  const agent = network.agents.get('leaf02')!
  network.agents.set('leaf02', { ...agent, info: { ...agent.info, unseen: { ruleset: [subject] } } })
  return network
}

it('does not verify a path through rules that no program can list', async () => {
  const { body, exit } = await trace(withUnseen('nftables'), TARGET, SOURCE)
  expect(body).toContain('delivered, not verified: filter-unseen(leaf02, listing the nftables rules needs')
  expect(exit).toBe(0)
  expect((await trace(withUnseen('nftables'), TARGET, SOURCE, { strict: true })).exit).toBe(2)
})

it('does not verify a path through tc filters whose listing failed', async () => {
  expect((await trace(withUnseen('tc-filter'), TARGET, SOURCE)).body).toContain('tc filter show failed')
})

it('verifies a path that meets none of the unseen ipsets', async () => {
  expect((await trace(withUnseen('ipset'), TARGET, SOURCE, { strict: true })).exit).toBe(0)
})

it('still reports a drop by the rules that are listed', async () => {
  const network = putChain(withUnseen('iptables-legacy'), 'leaf02', 'forward', ['drop'])
  expect((await trace(network, TARGET, SOURCE)).exit).toBe(1)
})

it("marks every omitted extension if nft's notes cannot be assigned to them", () => {
  const counter = 'counter packets 0 bytes 0'
  const listing = `\t\t ${counter} drop\n\t\t${counter} \n\t\t${counter} accept\nXT match comment not found`
  expect(markOmittedExtensions(listing).split('\n').slice(0, 3)).toEqual([
    `\t\txt match unknown ${counter} drop`,
    `\t\t${counter} xt target unknown`,
    `\t\t${counter} accept`,
  ])
})

it.each([4, 6])('leaves a match of MAC addresses undecided for IPv%i', (version) => {
  const [row] = parseIpsets('create macs hash:mac\nadd macs 02:00:00:00:00:01\n', [])
  expect(matchIpset('macs', ['src'], () => row)({ version })).toBeUndefined()
})
