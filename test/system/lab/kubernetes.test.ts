import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { findEngineBlocker } from '../../../lab/containers/engine.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { unpackAgentImage } from '../../../lab/kubernetes/agent-image.ts'
import { FAULTS, HARMLESS_OPERATIONS } from '../../../lab/kubernetes/cases.ts'
import { PROXY_MODES, type ProxyMode } from '../../../lab/kubernetes/node-programs.ts'
import { KubeTestbed } from '../../../lab/kubernetes/testbed.ts'
import { KubeTrial } from '../../../lab/kubernetes/trial.ts'
import { findMachineBlocker } from '../../../lab/machines/base-image.ts'
import { removeFolder } from '../../../lab/util/cleanup.ts'
import { skip } from '../../setup/skip.ts'
import { checkout } from '../../support/fabric.ts'
import { packageFile } from '../../support/machines.ts'
import { runsAllTiers, sample } from '../../support/thorough.ts'

const TITLE = 'Kubernetes services, judged by real connections'
const TIMEOUT_MS = 900_000
const prefix = `nqt-${process.env.NETQ_TEST_RUN}-k${process.pid}`

const selectCases = <T extends { name: string }>(what: string, all: readonly T[], count: number) =>
  sample(what, all, runsAllTiers ? all.length : count, ({ name }) => name)

const blocker = findFabricBlocker() ?? findEngineBlocker() ?? findMachineBlocker()
if (blocker !== undefined) it(TITLE, () => skip(blocker))
else
  describe(TITLE, () => {
    let folder: string
    let image: string
    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'image-'))
      image = await unpackAgentImage(packageFile('netq-agent'), folder, `${prefix}b-`)
    }, TIMEOUT_MS)
    afterAll(() => removeFolder(folder))

    // The cases mostly wait for netq's timers, so the modes run side by side.
    describe.concurrent.each(PROXY_MODES)('kube-proxy in %s mode', (mode) => defineTests(mode, () => image))
  })

function defineTests(mode: ProxyMode, getImage: () => string): void {
  let trial: KubeTrial
  beforeAll(async () => {
    trial = new KubeTrial(
      new KubeTestbed({ mode, image: getImage(), checkout, prefix: `${prefix}${mode[0]}-` }),
    )
    await trial.start()
  }, TIMEOUT_MS)
  afterAll(() => trial?.remove())

  const options = { concurrent: false, timeout: TIMEOUT_MS }
  // Each mode's sample has another fault.
  const faults = mode === 'iptables' ? FAULTS : [...FAULTS.slice(3), ...FAULTS.slice(0, 3)]
  for (const fault of selectCases(`Kubernetes faults in ${mode} mode`, faults, 1))
    it(`pages once, and names the node and the service: ${fault.name}`, options, async ({ expect }) => {
      const { problems, evidence } = await trial.runFault(fault)
      expect(problems, evidence).toEqual([])
    })

  for (const operation of selectCases(`Kubernetes operations in ${mode} mode`, HARMLESS_OPERATIONS, 0))
    it(`sends nothing above INFO: ${operation.name}`, options, async ({ expect }) => {
      const { problems, evidence } = await trial.runHarmless(operation)
      expect(problems, evidence).toEqual([])
    })
}
