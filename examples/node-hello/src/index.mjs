// Receives an HTTP API event (payload format 2.0). An object without `statusCode` is sent as JSON with status 200.
export const handler = async (event) => {
  const name = event.pathParameters?.name ?? event.queryStringParameters?.name ?? "world";
  return { message: `${process.env.GREETING}, ${name}!` };
};
