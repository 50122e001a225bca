import { defineRecordRoutes } from '../framework/routes.ts'

export const apiTokenRoutes = defineRecordRoutes('tokens', 'api-token')
