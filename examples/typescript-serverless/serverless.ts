// An HTTP API for the Serverless Framework, with its configuration in TypeScript. Run it with `tidegate dev`.
import type { AWS } from '@serverless/typescript';
import hello from '@functions/hello';

const configuration: AWS = {
  service: 'greetings',
  provider: { name: 'aws', runtime: 'nodejs20.x', timeout: 20, environment: { GREETING: 'Hello' } },
  functions: { hello },
};

export default configuration;
