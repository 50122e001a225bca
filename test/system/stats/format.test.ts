import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { InfluxClient } from '../../../src/stats/influx/client.ts'
import { INFLUX_DATABASE, STATE_RETENTION_POLICY } from '../../../src/stats/influx/names-and-ports.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { FIXTURES } from '../../support/format-fixtures.ts'
import { needsInflux, TestInflux } from '../../support/influx.ts'

const TIME_MS = Date.UTC(2026, 11, 1)

test('reads state of format version 1, and rejects a newer one without changing its retention', async () => {
  needsInflux()
  const server = new TestInflux()
  onTestFinished(() => server.remove())
  await server.start()
  const database = new InfluxStore(server.place)
  const influx = new InfluxClient(server.place)
  await database.ensureDatabase(30)
  const fixture = readFileSync(join(FIXTURES, 'statistics/1/4e69027/state.line-protocol'), 'utf8')
  await influx.write(INFLUX_DATABASE, STATE_RETENTION_POLICY, fixture.trimEnd().split('\n'))
  expect(await database.readCheckpoint()).toEqual({ id: `${TIME_MS}-4`, replid: 'a'.repeat(40) })
  expect(await database.listGaps()).toEqual([TIME_MS])

  await influx.write(INFLUX_DATABASE, STATE_RETENTION_POLICY, ['progress formatVersion=2i 0'])
  const readPolicies = () => influx.query(`SHOW RETENTION POLICIES ON "${INFLUX_DATABASE}"`)
  const before = await readPolicies()
  const refusal = 'the InfluxDB database netq has format version 2'
  await expect(database.ensureDatabase(1)).rejects.toThrow(refusal)
  await expect(database.readCheckpoint()).rejects.toThrow(refusal)
  await expect(database.listGaps()).rejects.toThrow(refusal)
  expect(await readPolicies()).toEqual(before)
})
