export async function migrate(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 20));
  console.log(`migrated ${process.argv.slice(2)}`);
  if (process.env.BROKEN) throw new Error("no such table");
}

if (import.meta.url === `file://${process.argv[1]}`) migrate();
