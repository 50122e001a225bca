import { Input, type Subscriber } from './memo.ts'

/**
 * Inputs that have no object of their own, such as "the ports that have 10.1.2.7". There is no end to their
 * names, so each exists only while it has subscribers, and only a `Subscription` may read them.
 */
export class NamedInputs {
  private readonly inputs = new Map<string, Input>()

  markRead(name: string): void {
    if (!this.inputs.has(name)) this.inputs.set(name, new NamedInput(name, this.inputs))
    this.inputs.get(name)!.markRead()
  }

  markChanged(name: string): void {
    this.inputs.get(name)?.markChanged()
  }
}

class NamedInput extends Input {
  private readonly name: string
  private readonly registry: Map<string, Input>

  constructor(name: string, registry: Map<string, Input>) {
    super()
    this.name = name
    this.registry = registry
  }

  override unsubscribe(subscriber: Subscriber): void {
    super.unsubscribe(subscriber)
    if (this.subscribers?.size === 0) this.registry.delete(this.name)
  }
}
