export let count = 0;
export default function increase() {
  count++;
}
