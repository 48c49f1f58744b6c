export async function main(event: { pathParameters: { name: string } }): Promise<{ message: string }> {
  return { message: `${process.env.GREETING}, ${event.pathParameters.name}!` };
}
