// Conditional writes: `update` changes one key, and `transact` several. Both may call their function more than once.
export const restock = (db, item, count) => db.update(`stock/${item}`, (stock = 0) => stock + count)

export function placeOrder(db, { id, item }) {
  return db.transact(async (snapshot) => {
    const [order, stock = 0] = await db.getMany([`order/${id}`, `stock/${item}`], { snapshot })
    if (order !== undefined) return [] // already placed
    if (stock === 0) throw new Error(`${item} are sold out`)
    return [
      { type: 'put', key: `stock/${item}`, value: stock - 1 },
      { type: 'put', key: `order/${id}`, value: { item } },
    ]
  })
}
