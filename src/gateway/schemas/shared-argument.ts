import { type Problem, withRemedy } from '../../common/problem.ts';
import type { SchemaService } from './kind-services.ts';

/**
 * Describes two methods with the same argument type. Kotlin actors receive only the argument, so they could not distinguish these methods.
 * Returns undefined if there are no such methods.
 */
export function findSharedArgument(service: SchemaService | undefined): Problem | undefined {
  const names = new Map<string, string>();
  for (const { name, input } of service?.methods ?? []) {
    const other = names.get(input);
    if (other !== undefined)
      return withRemedy(
        `${service?.name}: Kotlin nodes cannot distinguish ${other} and ${name}, because both take ${input}`,
        'use a different type for each method',
      );
    names.set(input, name);
  }
  return undefined;
}
