// A job that checks the products and writes them to Redis. It can run any number of times.
import store from 'wasi:keyvalue/store@0.2.0-draft';
import logging from 'wasi:logging/logging@0.1.0-draft';

import products from './products.js';

export const run = {
  run() {
    try {
      const catalogue = JSON.stringify(products.map(entry));
      store.open('catalogue').set('products', utf8(catalogue));
      logging.log('info', 'seed', `stored ${products.length} products`);
    } catch (error) {
      logging.log('error', 'seed', JSON.stringify(error.payload ?? error.message ?? error));
      // Throwing a plain value returns the error of wasi:cli/run, so the job fails.
      throw null;
    }
  },
};

function entry({ name, taste, colour, price }) {
  if (!(price > 0)) {
    throw new Error(`${name} has no price`);
  }

  const id = name.toLowerCase().replace(/[^a-z0-9]+/g, '-');
  return { id, name, taste, colour, cents: Math.round(price * 100) };
}

// QuickJS has no TextEncoder.
function utf8(text) {
  return Uint8Array.from(unescape(encodeURIComponent(text)), (byte) => byte.charCodeAt(0));
}
