import { execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { LabNetwork } from '../../lab/cluster/netns.ts'
import { endChild } from '../../lab/util/child.ts'
import { ensureCondaFile } from '../../lab/util/conda.ts'
import { VERSION } from '../../src/version.ts'
import { until } from '../support/until.ts'

const CHART = join(import.meta.dirname, '../../packaging/helm/netq-agent')
const ADDRESS = '10.0.0.5'
const findProgram = (name) =>
  ensureCondaFile('kubernetes', ['kubernetes-server', 'kubernetes-helm', 'etcd'], `bin/${name}`)

it('a real API server accepts the chart, its upgrade and its removal', { timeout: 600_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'helm-'))
  const network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-`, [{ name: 'k8s', address: ADDRESS }])
  network.create()
  onTestFinished(() => {
    network.remove()
    rmSync(folder, { recursive: true, force: true })
  })
  const [enter, ...inside] = network.inside(ADDRESS)
  const options = { cwd: folder, env: { PATH: process.env.PATH, HOME: folder } }
  const start = (name, ...args) => {
    const child = spawn(enter, [...inside, findProgram(name), ...args], { ...options, stdio: 'ignore' })
    onTestFinished(() => endChild(child))
  }
  const run = (...argv) =>
    execFileSync(enter, [...inside, ...argv], { ...options, encoding: 'utf8', stdio: 'pipe' })
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  writeFileSync(join(folder, 'tokens'), 'test,admin,1,system:masters\n')
  start('etcd', '--data-dir=etcd')
  start(
    'kube-apiserver',
    ...['--etcd-servers=http://127.0.0.1:2379', `--advertise-address=${ADDRESS}`, '--cert-dir=.'],
    ...['--service-account-key-file=key', '--service-account-signing-key-file=key'],
    ...['--service-account-issuer=https://localhost', '--token-auth-file=tokens'],
  )
  const url = 'https://127.0.0.1:6443'
  const get = (path) => run('curl', '-fsk', '--oauth2-bearer', 'test', url + path)
  const listPods = () =>
    JSON.parse(get('/apis/apps/v1/daemonsets')).items.map(({ spec }) => spec.template.spec)
  const helm = (...args) =>
    run(
      findProgram('helm'),
      ...args,
      `--kube-apiserver=${url}`,
      '--kube-token=test',
      '--kube-insecure-skip-tls-verify',
    )
  await until('the API server is ready', () => get('/readyz') === 'ok', 120_000)

  expect(helm('show', 'chart', CHART)).toContain(`appVersion: ${VERSION}`)
  expect(() => helm('install', 'netq', CHART, '--set=image=a')).toThrow('one or three addresses')
  const values = '--set=image=netq-agent:1,servers={10.0.0.5,10.0.0.6,10.0.0.7},tokenSecret=netq'
  helm('lint', '--strict', CHART, values)
  helm('install', 'netq', CHART, values)
  const env = [{ value: '10.0.0.5 10.0.0.6 10.0.0.7' }, { valueFrom: { secretKeyRef: { name: 'netq' } } }]
  expect(listPods()).toMatchObject([
    { hostNetwork: true, containers: [{ env }], volumes: [{}, { name: 'host-run' }] },
  ])
  helm('upgrade', 'netq', CHART, `${values},hostDaemons=false`)
  expect(listPods()).toMatchObject([{ volumes: [{ name: 'state' }] }])
  helm('uninstall', 'netq')
  expect(listPods()).toEqual([])
})
