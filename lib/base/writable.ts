/** `T` without `readonly`, for an object that is still being built. */
export type Writable<T> = { -readonly [Key in keyof T]: T[Key] };
