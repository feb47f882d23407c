/**
 * The fields of forms. `useEdit` provides their values.
 */

import type { Bound } from "../hooks/edit";

interface Labelled<T> extends Bound<T> {
  label: string;
}

interface TextProps extends Labelled<string> {
  placeholder?: string;
}

type Pair = [string, string];

/** A longer value scrolls. */
const PAIR_ROWS_MAX = 6;

/** The texts are names and values, which a browser must not complete, correct or send to a spelling service. */
const LITERAL = { spellcheck: false, autocomplete: "off", autocapitalize: "off" } as const;

export function TextField({ label, value, onChange, placeholder = "" }: TextProps) {
  return (
    <label class="field">
      <span>{label}</span>
      <input
        type="text"
        {...LITERAL}
        placeholder={placeholder}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </label>
  );
}

export function LinesField({ label, value, onChange }: Labelled<string>) {
  return (
    <label class="field">
      <span>{label}</span>
      <textarea rows={4} {...LITERAL} value={value} onInput={(event) => onChange(event.currentTarget.value)} />
    </label>
  );
}

/** The value is empty, or a time in the zone of the browser. */
export function TimeField({ label, value, onChange }: Labelled<string>) {
  return (
    <label class="field">
      <span>{label}</span>
      <input type="datetime-local" step={1} value={value} onInput={(event) => onChange(event.currentTarget.value)} />
    </label>
  );
}

/** `options` has each value with its text. */
export function SelectField<T extends string>(props: Labelled<T> & { options: readonly (readonly [T, string])[] }) {
  const { label, value, onChange, options } = props;
  return (
    <label class="field">
      <span>{label}</span>
      <select value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Check({ label, value, onChange }: Labelled<boolean>) {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

interface PairsProps extends Labelled<readonly Pair[]> {
  /** What a row is, such as `variable`. */
  noun: string;
  titles: Pair;
  placeholders: Pair;
  /** Whether the second text can have several lines. An `input` would drop the line breaks. */
  hasLines?: boolean;
}

/** Rows of two texts. There is always an empty row at the end, for a new one. */
export function PairsField({ label, value, onChange, noun, titles, placeholders, hasLines }: PairsProps) {
  const rows: Pair[] = [...value, ["", ""]];
  return (
    <fieldset class="field">
      <legend>{label}</legend>
      {rows.map((row, index) => (
        <div key={index} class="pair">
          {titles.map((title, part) => {
            const text = row[part] ?? "";
            const field = {
              ...LITERAL,
              "aria-label": `${title} of ${noun} ${index + 1}`,
              placeholder: placeholders[part],
              value: text,
              onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
                onChange(value.toSpliced(index, 1, row.with(part, currentTarget.value) as Pair)),
            };
            return hasLines && part === 1 ? (
              <textarea key={title} rows={Math.min(text.split("\n").length, PAIR_ROWS_MAX)} {...field} />
            ) : (
              <input key={title} type="text" {...field} />
            );
          })}
          <button
            type="button"
            aria-label={`Remove ${noun} ${index + 1}`}
            aria-disabled={index === value.length}
            onClick={() => onChange(value.toSpliced(index, 1))}
          >
            Remove
          </button>
        </div>
      ))}
    </fieldset>
  );
}
