/** Where every earlier release serves its report. The current declaration would bring zod into the bundle. */
export const earlierReportRoute = { port: 9001, path: '/v1/report', senderHeader: 'netq-sender' }
