/** The webhook receiver process of remote-receiver.ts. */
import { WebhookReceiver } from './receiver.ts'

const receiver = new WebhookReceiver()
receiver.onEvent = (event) => process.send?.({ event })
await receiver.start(process.argv[2])
process.send?.({ url: receiver.url })
process.on('disconnect', () => process.exit())
