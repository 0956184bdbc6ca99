import { kubernetesTests } from './scenario.ts';

kubernetesTests('csharp', 'activator');
