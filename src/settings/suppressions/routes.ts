import { defineRecordRoutes } from '../framework/routes.ts'

export const suppressionRoutes = defineRecordRoutes('suppressions', 'suppression')
