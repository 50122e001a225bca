import { AlertPipeline } from './alert-pipeline.ts'
import { FakeFabric } from './fake-fabric.ts'

const { baseline } = await new FakeFabric([]).toNetwork().learn()

/** The pipeline on a fake fabric whose healthy state it has learned. */
export class Scenario extends AlertPipeline {
  /** @param design changes the rows of the fabric, in every state */
  static start(design = (network) => network) {
    const scenario = new Scenario(Object.assign(design(new FakeFabric([]).toNetwork()), { baseline }))
    return Object.assign(scenario, { design }).run(1)
  }

  /** Keeps exactly these faults, such as `cut leaf01 spine01`, for some seconds. */
  keep(seconds, ...texts) {
    const faults = texts.map((text) => text.split(' ')).map(([kind, node, other]) => ({ kind, node, other }))
    const dead = faults.flatMap(({ kind, node }) => (kind === 'dead' ? node : []))
    return this.report(this.design(new FakeFabric(faults).toNetwork()), dead).run(seconds)
  }

  get open() {
    return this.alerts.filter(({ state }) => state !== 'resolved')
  }
}
