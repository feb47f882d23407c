// Shows the total in dollars too. The API has the same origin as the page, so this needs no CORS.
const euros = document.querySelector('#total').value / 100;
if (euros > 0) {
  document.querySelector('#dollars').textContent = await inDollars(euros);
}

async function inDollars(euros) {
  const response = await fetch('/api/rates').catch(() => null);
  if (!response?.ok) {
    return 'The price in dollars is not available.';
  }

  const rates = await response.json();
  return `About $${(euros * rates.USD).toFixed(2)} at today's rate.`;
}
