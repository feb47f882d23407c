const date = new Date(Date.UTC(2026, 6, 4, 15, 30));
console.log(
  (1234567.891).toLocaleString("en-US"),
  (1234.5).toLocaleString("de-DE", { style: "currency", currency: "EUR" }),
);
console.log(date.toLocaleDateString("fr-FR", { dateStyle: "full", timeZone: "UTC" }));
console.log(
  date.toLocaleTimeString("en-GB", { timeZone: "Asia/Tokyo" }),
  date.toLocaleDateString("en-US", { timeZone: "UTC" }),
);
console.log(new Intl.DateTimeFormat("de-AT", { month: "long", timeZone: "UTC" }).format(0));
console.log(new Intl.PluralRules("pl-PL").select(22), new Intl.RelativeTimeFormat("de-DE").format(-2, "day"));
console.log(new Intl.ListFormat("en-US").format(["a", "b", "c"]), new Intl.Locale("de-latn-de").script);

const words = ["b", "A", "a", "Ä", "ab", "a b", "a-b", "éa", "eb", "Straße", "strasse", "_x", "10", "9", "Z"];
words.push("O’Brien", "Obama", "“Alpha”", "Đorđe", "€5", "$5", "a–b", "¿a", "+1", "…");
console.log(words.toSorted((a, b) => a.localeCompare(b)).join());
console.log(words.toSorted(new Intl.Collator("en", { numeric: true, sensitivity: "base" }).compare).join());
console.log(escape(new Date(0).toLocaleTimeString("en-US", { timeZone: "UTC" })));
