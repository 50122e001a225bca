import { expect, it } from 'vitest'
import { DeploymentFollower } from '../../../src/watch/deployment-follower.ts'

/** Follows a lab on a fake server, which records the commands that change it. */
function followOnFakeServer() {
  const statuses = new Map(Object.entries({ r1: 'Fresh', r2: 'Fresh', lan: 'Fresh' }))
  const commands: string[] = []
  const alerts: object[] = []
  const run = async (...words: string[]) => {
    if (words[0] === 'del') throw new Error('no such device')
    if (words[0] === 'decommission') statuses.delete(words[1]!)
    if (words[0] !== 'show') commands.push(words.slice(0, words[0] === 'accept' ? 3 : 2).join(' '))
    return JSON.stringify({
      alerts,
      agents: [...statuses].map(([hostname, status]) => ({ hostname, status })),
    })
  }
  const forgotten: string[] = []
  const follower = new DeploymentFollower({
    run,
    report: () => {},
    forgetAgent: (name) => forgotten.push(name),
  })
  const update = async (seconds: number, containerIds: string[], members: string[] | undefined) => {
    await follower.update({ containerIds, members }, ['lan'], seconds * 1000)
    return commands.splice(0)
  }
  return { statuses, alerts, forgotten, update }
}

it('decommissions a silent node only once the lab no longer has it', async () => {
  const { statuses, forgotten, update } = followOnFakeServer()
  await update(0, ['a', 'b'], ['r1', 'r2'])
  expect(await update(30, ['a', 'b'], ['r1', 'r2'])).toEqual(['learn baseline'])
  statuses.set('r2', 'Rotten')
  expect(await update(200, ['a'], ['r1', 'r2'])).toEqual([])
  expect(await update(202, ['a'], undefined)).toEqual([])
  expect(await update(204, ['a'], ['r1'])).toEqual(['decommission r2'])
  expect(await update(206, ['a'], ['r1'])).toEqual([])
  expect(forgotten).toEqual(['r2'])
})

it('silences a redeployment until it has converged and its former nodes are gone', async () => {
  const { statuses, update } = followOnFakeServer()
  await update(0, ['a', 'b'], ['r1', 'r2'])
  expect(await update(10, [], [])).toEqual(['silence *'])
  expect(await update(50, [], [])).toEqual([])
  expect(await update(52, ['c'], ['r1'])).toEqual([])
  expect(await update(90, ['c'], ['r1'])).toEqual([])
  statuses.set('r2', 'Rotten')
  expect(await update(100, ['c'], ['r1'])).toEqual(['decommission r2'])
  expect(await update(130, ['c'], ['r1'])).toEqual(['learn baseline', 'unsilence *'])
})

it("accepts the loss of a former node's subnet, but not that of another node or link", async () => {
  const { statuses, alerts, update } = followOnFakeServer()
  const subnet = { to: ['10.0.0.0/30', 'r1'], prefix: '10.0.0.0/30' }
  const addAlert = (id: string, peer: string, ...losses: object[]) =>
    alerts.push({ id, state: 'firing', losses, conditions: [{ scope: 'link', hostname: 'r1', peer }] })
  addAlert('1', 'r2', subnet)
  addAlert('2', 'r2', subnet, { to: ['h1'], prefix: null })
  addAlert('3', 'r2', { to: ['10.3.0.0/24', 'r3'], prefix: '10.3.0.0/24' })
  addAlert('4', 'lan', subnet)
  statuses.set('r2', 'Rotten')
  expect(await update(0, ['a'], ['r1'])).toEqual(['decommission r2', 'accept alert 1'])
})

it('notices a redeployment between two scans', async () => {
  const { update } = followOnFakeServer()
  await update(0, ['a', 'b'], ['r1', 'r2'])
  expect(await update(2, ['c', 'd'], ['r1', 'r2'])).toEqual(['silence *'])
  expect(await update(32, ['c', 'd'], ['r1', 'r2'])).toEqual(['learn baseline', 'unsilence *'])
})

it('leaves the kept history of a lab that is gone as it is', async () => {
  const { statuses, update } = followOnFakeServer()
  statuses.set('r1', 'Rotten')
  expect(await update(0, [], [])).toEqual([])
})
