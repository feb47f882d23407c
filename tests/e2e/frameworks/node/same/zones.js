// Local times, also in the hours around a change of the offset.
for (const [zone, month, day] of [
  ["Europe/Berlin", 2, 29],
  ["Europe/Berlin", 9, 25],
  ["America/New_York", 2, 8],
  ["Australia/Sydney", 9, 4],
  ["Asia/Kolkata", 0, 9],
]) {
  process.env.TZ = zone;
  for (const hour of [0, 1, 2, 3, 6, 23]) {
    const date = new Date(2026, month, day, hour, 30);
    const text = `2026-${`${month + 1}`.padStart(2, "0")}-${`${day}`.padStart(2, "0")}`;
    const parsed = [new Date(`${text}T${`${hour}`.padStart(2, "0")}:30`).getTime(), Date.parse(`${text}T00:00Z`), Date.parse(text)];
    const set = new Date(Date.UTC(2026, month, day, 12)).setHours(hour, 30);
    console.log(zone, date.toISOString(), date.getDate(), date.getHours(), date.getTimezoneOffset(), ...parsed, set);
  }
  console.log(new Date(0).toLocaleString("en-GB"), new Date(1.8e12).toString().slice(0, 33));
}

process.env.TZ = "Europe/Berlin";
class Day extends Date {}
console.log(new Day(2026, 0, 9) instanceof Day, new Date().constructor === Date, typeof Date(), new Date(NaN).setHours(1));
console.log(new Date(NaN).setFullYear(2026), Intl.DateTimeFormat().resolvedOptions().timeZone);
delete process.env.TZ;
