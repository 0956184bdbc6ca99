import { kubernetesTests } from './scenario.ts';

kubernetesTests('go');
