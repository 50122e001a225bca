import { expect, test, vi } from 'vitest'
import { Input, ignoreReads, Memo, Subscription } from '../../../src/network/memo/memo.ts'
import { NamedInputs } from '../../../src/network/memo/named-inputs.ts'

function createValue(value) {
  const input = new Input()
  return {
    get() {
      input.markRead()
      return value
    },
    set(next) {
      value = next
      input.markChanged()
    },
  }
}

test('a result is computed again only after a change of something that it has read', () => {
  const mtu = createValue(1500)
  const other = createValue(0)
  const compute = vi.fn(() => mtu.get() - 40 + ignoreReads(() => other.get()))
  const mss = new Memo(compute)
  expect(mss.get()).toBe(1460)
  other.set(0)
  expect(mss.get()).toBe(1460)
  expect(compute).toHaveBeenCalledTimes(1)
  mtu.set(9000)
  expect(mss.get()).toBe(8960)
})

test('a change stops at a result that comes out the same', () => {
  const mtu = createValue(9000)
  const isJumbo = new Memo(() => mtu.get() > 1500)
  const describe = vi.fn(() => (isJumbo.get() ? 'jumbo' : 'standard'))
  const label = new Memo(describe)
  label.get()
  mtu.set(9216)
  expect(label.get()).toBe('jumbo')
  expect(describe).toHaveBeenCalledTimes(1)
  mtu.set(1500)
  expect(label.get()).toBe('standard')
})

test('a result that only an earlier value has needed is not computed again', () => {
  const route = createValue({ gateway: '10.0.0.1' })
  const gateway = new Memo(() => route.get().gateway)
  const nextHop = new Memo(() => (route.get() ? gateway.get() : 'none'))
  nextHop.get()
  route.set(undefined)
  expect(nextHop.get()).toBe('none')
})

test('a computation that has thrown is tried again', () => {
  const compute = vi
    .fn(() => 1)
    .mockImplementationOnce(() => {
      throw new Error('out of time')
    })
  const memo = new Memo(compute)
  expect(() => memo.get()).toThrow('out of time')
  expect(memo.get()).toBe(1)
})

test('a change pushes the subscriptions that have read it, once', () => {
  const mtu = createValue(1500)
  const ttl = createValue(64)
  const outdated = []
  new Subscription(() => `mtu ${mtu.get()}, ttl ${ttl.get()}`, outdated)
  new Subscription(() => `ttl ${ttl.get()}`, outdated)
  new Subscription(() => `mtu ${mtu.get()}`, outdated).cancel()
  mtu.set(9000)
  expect(outdated.splice(0)).toEqual(['mtu 1500, ttl 64'])
  ttl.set(3)
  expect(outdated).toEqual(['ttl 64'])
})

test('a subscription cannot read a memo, whose change it would miss', () => {
  const memo = new Memo(() => 1)
  expect(() => new Subscription(() => memo.get(), [])).toThrow('cannot read a memo')
})

test('a named input lasts as long as its last subscriber', () => {
  const owners = new NamedInputs()
  const outdated = []
  const subscribe = () => new Subscription(() => owners.markRead('10.1.2.7'), outdated)
  subscribe()
  subscribe().cancel()
  owners.markChanged('10.1.2.8')
  expect(outdated).toHaveLength(0)
  owners.markChanged('10.1.2.7')
  expect(outdated).toHaveLength(1)
  expect(owners).toEqual(new NamedInputs())
})

test('canceling an outdated subscription leaves a newer one of the same name alone', () => {
  const owners = new NamedInputs()
  const outdated = []
  const subscribe = () => new Subscription(() => owners.markRead('10.1.2.7'), outdated)
  const first = subscribe()
  owners.markChanged('10.1.2.7')
  subscribe()
  first.cancel()
  owners.markChanged('10.1.2.7')
  expect(outdated).toHaveLength(2)
})
