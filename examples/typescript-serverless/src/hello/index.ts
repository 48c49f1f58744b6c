import { relative } from 'node:path';

export default {
  handler: `${relative('.', __dirname)}/handler.main`,
  events: [{ httpApi: 'GET /hello/{name}' }],
};
