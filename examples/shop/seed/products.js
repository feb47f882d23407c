// What the shop sells. Prices are in euros.
export default [
  { name: 'Sencha', taste: 'Fresh and grassy', colour: '#7fa650', price: 8.5 },
  { name: 'Assam', taste: 'Strong and malty', colour: '#8c4a24', price: 6.9 },
  { name: 'Oolong', taste: 'Roasted, with honey', colour: '#d39a2c', price: 11.2 },
  { name: 'Hibiscus', taste: 'Tart and fruity', colour: '#b8325a', price: 4.8 },
  { name: 'Butterfly Pea', taste: 'Mild and very blue', colour: '#3f63b5', price: 9.4 },
  { name: 'Rooibos', taste: 'Sweet, without caffeine', colour: '#cf5a2e', price: 5.6 },
];
